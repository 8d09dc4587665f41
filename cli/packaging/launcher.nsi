; mini-torrent.exe, which runs the mt.exe beside it without a console window: for the Start menu, Explorer and the login entry.
; With --register or --unregister, it writes or removes those entries that need the shell's own functions.
!include common.nsh
!include FileFunc.nsh
!include WordFunc.nsh
VIAddVersionKey FileDescription "mini-torrent"
Caption "mini-torrent"
SilentInstall silent
UninstallIcon "${ICON}"
UninstallText "This stops syncing and removes the program. Your files and your account stay."
ShowUninstDetails nevershow
UninstPage uninstConfirm
UninstPage instfiles

!define APP_KEY "Software\Microsoft\Windows\CurrentVersion\Uninstall\mini-torrent"
!define SHORTCUT "$SMPROGRAMS\mini-torrent.lnk"

!macro AddVerb CLASS
  WriteRegStr HKCU "Software\Classes\${CLASS}\shell\mini-torrent" "" "${SHOW_LABEL}"
  WriteRegStr HKCU "Software\Classes\${CLASS}\shell\mini-torrent" Icon $EXEPATH
  WriteRegStr HKCU "Software\Classes\${CLASS}\shell\mini-torrent" MultiSelectModel Single
  ; Otherwise a double-click on a file of an unknown type would run it.
  WriteRegStr HKCU "Software\Classes\${CLASS}\shell\mini-torrent" NeverDefault ""
  WriteRegStr HKCU "Software\Classes\${CLASS}\shell\mini-torrent\command" "" '"$3" desktop show "%1"'
!macroend

Function Register
  ${WordReplace} $EXEPATH "%" "%%" "+" $3
  ClearErrors
  CreateDirectory $SMPROGRAMS
  CreateShortcut "${SHORTCUT}" $EXEPATH
  !insertmacro AddVerb "*"
  !insertmacro AddVerb Directory
  WriteUninstaller "$EXEDIR\uninstall.exe"
  WriteRegStr HKCU "${APP_KEY}" DisplayName "mini-torrent"
  WriteRegStr HKCU "${APP_KEY}" DisplayVersion "${VERSION}"
  WriteRegStr HKCU "${APP_KEY}" DisplayIcon $EXEPATH
  WriteRegStr HKCU "${APP_KEY}" Publisher "${AUTHORS}"
  WriteRegStr HKCU "${APP_KEY}" UninstallString '"$EXEDIR\uninstall.exe"'
  WriteRegStr HKCU "${APP_KEY}" QuietUninstallString '"$EXEDIR\uninstall.exe" /S'
  WriteRegDWORD HKCU "${APP_KEY}" NoModify 1
  WriteRegDWORD HKCU "${APP_KEY}" NoRepair 1
  ${IfThen} ${Errors} ${|} SetErrorLevel 9 ${|}
FunctionEnd

Section
  ; A process keeps its working directory from being renamed or deleted.
  SetOutPath $PROFILE
  ${GetParameters} $2
  ${If} $2 == "--register"
    Call Register
  ${ElseIf} $2 == "--unregister"
    Delete "${SHORTCUT}"
    DeleteRegKey HKCU "Software\Classes\*\shell\mini-torrent"
    DeleteRegKey HKCU "Software\Classes\Directory\shell\mini-torrent"
    DeleteRegKey HKCU "${APP_KEY}"
  ${Else}
    ${IfThen} $2 == "" ${|} StrCpy $2 "web --desktop" ${|}
    !insertmacro RunMt $EXEDIR $2 ""
  ${EndIf}
SectionEnd

Section Uninstall
  SetOutPath $PROFILE
  ; mt.exe cannot delete itself, and moves to the temporary directory. NSIS deletes this one at its end.
  InitPluginsDir
  StrCpy $2 $PLUGINSDIR
  System::Call 'kernel32::SetEnvironmentVariable(t "TEMP", t r2)'
  !insertmacro RunMt $INSTDIR "desktop uninstall" "/SD IDOK"
SectionEnd
