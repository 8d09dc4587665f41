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

!define HANDLE_FLAG_INHERIT 1
!define STARTF_USESTDHANDLES 0x100
!define CREATE_NO_WINDOW 0x08000000
!define CP_UTF8 65001

; Runs mt.exe without a console window, and leaves its output in $1. If it fails, this shows why and quits with its exit number.
; With SILENT as "/SD IDOK", a silent run shows nothing.
!macro RunMt DIRECTORY ARGUMENTS SILENT
  ; Not the plug-in nsExec, which cannot start on Windows for ARM before NSIS 3.11. The output goes through a file.
  StrCpy $R0 '"${DIRECTORY}\mt.exe" ${ARGUMENTS}'
  GetTempFileName $R1
  FileOpen $R2 $R1 a
  System::Call 'kernel32::SetHandleInformation(p R2, i ${HANDLE_FLAG_INHERIT}, i ${HANDLE_FLAG_INHERIT})'
  ; STARTUPINFOW and PROCESS_INFORMATION, in members of 8 bytes where they have padding.
  System::Call '*(l 104, l 0, l 0, l 0, l 0, l 0, l 0, i 0, i ${STARTF_USESTDHANDLES}, l 0, l 0, p 0, p R2, p R2) p .R3'
  System::Call '*(p 0, p 0, i 0, i 0) p .R4'
  System::Call 'kernel32::CreateProcessW(p 0, w R0, p 0, p 0, i 1, i ${CREATE_NO_WINDOW}, p 0, p 0, p R3, p R4) i .r0'
  ${If} $0 == 0
    StrCpy $0 9
    StrCpy $1 "Windows did not start ${DIRECTORY}\mt.exe. A virus scanner or a policy may block it."
  ${Else}
    System::Call '*$R4(p .R5)'
    System::Call 'kernel32::WaitForSingleObject(p R5, i -1)'
    System::Call 'kernel32::GetExitCodeProcess(p R5, *i .r0)'
    FileSeek $R2 0
    ; The buffer is filled with zeros, so the text ends with one.
    System::Alloc 1024
    Pop $R6
    System::Call 'kernel32::ReadFile(p R2, p R6, i 1000, *i 0, p 0)'
    System::Call 'kernel32::MultiByteToWideChar(i ${CP_UTF8}, i 0, p R6, i -1, w .r1, i ${NSIS_MAX_STRLEN})'
  ${EndIf}
  FileClose $R2
  Delete $R1
  ${If} $0 != 0
    ${IfThen} $1 == "" ${|} StrCpy $1 "mini-torrent ended with the error $0." ${|}
    MessageBox MB_ICONEXCLAMATION|MB_SETFOREGROUND $1 ${SILENT}
    SetErrorLevel $0
    Quit
  ${EndIf}
!macroend
