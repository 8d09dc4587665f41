// What `mt` and the page say to somebody who admits a guest.

export const OPEN_REGISTRATION_TEXT =
  "Anybody can create an account on this server, so a guest can make a second one and see every group's name.";

export const GUEST_ACCESS_TEXT =
  'The guests of one group see each other. A guest reads the files, every snapshot, and the history since they joined.';
