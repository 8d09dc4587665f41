; The per-user installer. It only unpacks mt.exe and runs `mt desktop install`. With /S it shows nothing and opens no page.
!include common.nsh
VIAddVersionKey FileDescription "mini-torrent installer"
Caption "mini-torrent"
CRCCheck force
SetCompress ${COMPRESS}
AutoCloseWindow true
ShowInstDetails nevershow
AllowSkipFiles off
Page instfiles
LoadLanguageFile "${NSISDIR}\Contrib\Language files\English.nlf"
LangString ^ErrorWriting ${LANG_ENGLISH} "The disk is too full to install mini-torrent, so nothing was changed. Free 300 MB, and try again.$\n$\n"

Section
  DetailPrint "Installing mini-torrent. It will open in your browser."
  SetDetailsPrint none
  InitPluginsDir
  File "/oname=$PLUGINSDIR\mt.exe" "${PROGRAM}"
  !insertmacro RunMt $PLUGINSDIR "desktop install --quiet" "/SD IDOK"
  ${IfThen} $1 != "" ${|} MessageBox MB_ICONINFORMATION $1 /SD IDOK ${|}
  ${IfNot} ${Silent}
    ReadEnvStr $2 LOCALAPPDATA
    SetOutPath $PROFILE
    !insertmacro RunMt "$2\Programs\mini-torrent" "web --desktop" ""
  ${EndIf}
SectionEnd
