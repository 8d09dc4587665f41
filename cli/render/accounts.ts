// Messages about accounts, for the commands and the page. It is pure.

/** Returns the note that a user who has lost their last group still has an account. */
export function lastGroupSentence(userId: string): string {
  return `That was the last group of ${userId}, who still has an account. Unless it is a guest account, it can make groups and invite people. An operator can remove the account and its invitations on the page, under Server, or on the server itself: mt trackerd users remove ${userId}`;
}

/** Returns the warning that a group is deleted when its last member leaves. */
export function lastMemberSentence(group: string): string {
  return `You are the last member of ${group}, so leaving ends the group for good, with its Trash, earlier versions, history and links. Files that are on your computers stay there.`;
}
