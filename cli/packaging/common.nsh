; What the installer and the launcher share. windows.ts defines VERSION, ICON, OUTPUT and the names.
Target amd64-unicode
RequestExecutionLevel user
ManifestDPIAware true
Name "mini-torrent"
OutFile "${OUTPUT}"
Icon "${ICON}"
BrandingText "mini-torrent ${VERSION}"
VIProductVersion "${VERSION}.0"
VIAddVersionKey ProductName "mini-torrent"
VIAddVersionKey ProductVersion "${VERSION}"
VIAddVersionKey FileVersion "${VERSION}"
VIAddVersionKey LegalCopyright "${AUTHORS}"

!include LogicLib.nsh

; Runs mt.exe without a console window, and leaves its output in $1. If it fails, this shows why and quits with its exit number.
; With SILENT as "/SD IDOK", a silent run shows nothing.
!macro RunMt DIRECTORY ARGUMENTS SILENT
  nsExec::ExecToStack '"${DIRECTORY}\mt.exe" ${ARGUMENTS}'
  Pop $0
  ${If} $0 == "error"
    StrCpy $0 9
    StrCpy $1 "Windows did not start ${DIRECTORY}\mt.exe. A virus scanner or a policy may block it."
  ${Else}
    Pop $1
    ; nsExec has read UTF-8 as the ANSI code page.
    System::Call 'kernel32::MultiByteToWideChar(i 65001, i 0, m r1, i -1, w .r1, i ${NSIS_MAX_STRLEN})'
  ${EndIf}
  ${If} $0 != 0
    ${IfThen} $1 == "" ${|} StrCpy $1 "mini-torrent ended with the error $0." ${|}
    MessageBox MB_ICONEXCLAMATION|MB_SETFOREGROUND $1 ${SILENT}
    SetErrorLevel $0
    Quit
  ${EndIf}
!macroend
