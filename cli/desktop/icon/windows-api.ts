// The functions, structures and constants of Windows that the icon needs (winuser.h, shellapi.h). Handles are integers.
import { loadFfi } from '../../../codec/system/process/addons.ts';

/** A Win32 handle, such as an HWND or HMENU. */
export type Handle = number | bigint;
type WindowProcedure = (window: Handle, message: number, wParam: Handle, lParam: Handle) => Handle;

/** Win32 window messages. */
export const WM = { NULL: 0, TIMER: 0x113, LBUTTONUP: 0x202, RBUTTONUP: 0x205, APP: 0x8000 } as const;
/** The operations of Shell_NotifyIcon. */
export const NIM = { ADD: 0, MODIFY: 1, DELETE: 2 } as const;
/** The flags that select the valid fields of NOTIFYICONDATA. */
export const NIF = { MESSAGE: 1, ICON: 2, TIP: 4, INFO: 0x10 } as const;
/** The item flags of AppendMenu. */
export const MF = { STRING: 0, GRAYED: 1, SEPARATOR: 0x800 } as const;
/** The flags of TrackPopupMenu. */
export const TPM = { RIGHTBUTTON: 2, RETURNCMD: 0x100 } as const;
export const NIN_BALLOONUSERCLICK = 0x405;
export const QUNS_ACCEPTS_NOTIFICATIONS = 5;
/** The size of a MSG, whose fields we never read. */
export const MSG_BYTES = 48;

const ffi = loadFfi();
const user32 = ffi.load('user32.dll');
const shell32 = ffi.load('shell32.dll');
/** Declares a fixed-size string field. Longer text is cut to fit. */
const text = (length: number) => ffi.array('char16_t', length, 'String');

const WNDPROC = ffi.pointer(ffi.proto('intptr_t WNDPROC(intptr_t, uint32_t, uintptr_t, intptr_t)'));
ffi.struct('POINT', { x: 'int32_t', y: 'int32_t' });
ffi.struct('WNDCLASSW', {
  style: 'uint32_t',
  lpfnWndProc: WNDPROC,
  cbClsExtra: 'int',
  cbWndExtra: 'int',
  hInstance: 'intptr_t',
  hIcon: 'intptr_t',
  hCursor: 'intptr_t',
  hbrBackground: 'intptr_t',
  lpszMenuName: 'str16',
  lpszClassName: 'str16',
});
export const NOTIFYICONDATA_BYTES = ffi.sizeof(
  ffi.struct('NOTIFYICONDATAW', {
    cbSize: 'uint32_t',
    hWnd: 'intptr_t',
    uID: 'uint32_t',
    uFlags: 'uint32_t',
    uCallbackMessage: 'uint32_t',
    hIcon: 'intptr_t',
    szTip: text(128),
    dwState: 'uint32_t',
    dwStateMask: 'uint32_t',
    szInfo: text(256),
    uVersion: 'uint32_t',
    szInfoTitle: text(64),
    dwInfoFlags: 'uint32_t',
    guidItem: ffi.array('uint32_t', 4),
    hBalloonIcon: 'intptr_t',
  }),
);

/** FFI bindings to the Win32 functions that the status icon calls. */
export const api = {
  appendMenu: user32.func('int AppendMenuW(intptr_t, uint32_t, uintptr_t, str16)'),
  createIcon: user32.func('intptr_t CreateIcon(intptr_t, int, int, uint8_t, uint8_t, void *, void *)'),
  createPopupMenu: user32.func('intptr_t CreatePopupMenu()'),
  defWindowProc: user32.func('intptr_t DefWindowProcW(intptr_t, uint32_t, uintptr_t, intptr_t)'),
  destroyMenu: user32.func('int DestroyMenu(intptr_t)'),
  destroyWindow: user32.func('int DestroyWindow(intptr_t)'),
  dispatchMessage: user32.func('intptr_t DispatchMessageW(void *)'),
  endMenu: user32.func('int EndMenu()'),
  getCursorPos: user32.func('int GetCursorPos(_Out_ POINT *)'),
  getLastInputInfo: user32.func('int GetLastInputInfo(void *)'),
  getMessage: user32.func('int GetMessageW(void *, intptr_t, uint32_t, uint32_t)'),
  notifyIcon: shell32.func('int Shell_NotifyIconW(uint32_t, NOTIFYICONDATAW *)'),
  postMessage: user32.func('int PostMessageW(intptr_t, uint32_t, uintptr_t, intptr_t)'),
  queryNotificationState: shell32.func('int SHQueryUserNotificationState(void *)'),
  registerWindowMessage: user32.func('uint32_t RegisterWindowMessageW(str16)'),
  setForegroundWindow: user32.func('int SetForegroundWindow(intptr_t)'),
  setTimer: user32.func('uintptr_t SetTimer(intptr_t, uintptr_t, uint32_t, intptr_t)'),
  trackPopupMenu: user32.func('int TrackPopupMenu(intptr_t, uint32_t, int, int, int, intptr_t, intptr_t)'),
};

/**
 * Creates a hidden top-level window, because a message-only window receives no broadcasts.
 * @param className unique in this process.
 */
export function createHiddenWindow(className: string, procedure: WindowProcedure): Handle {
  const register = user32.func('uint16_t RegisterClassW(WNDCLASSW *)');
  const create = user32.func(
    'intptr_t CreateWindowExW(uint32_t, str16, str16, uint32_t, int, int, int, int, intptr_t, intptr_t, intptr_t, intptr_t)',
  );
  register({ lpfnWndProc: ffi.register(procedure, WNDPROC), lpszClassName: className });
  const window: Handle = create(0, className, 'mini-torrent', 0, 0, 0, 0, 0, 0, 0, 0, 0);
  if (!window) throw new Error('CreateWindowExW failed');
  return window;
}
