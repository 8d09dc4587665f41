// Hides a password or a code that was typed as an argument: the process title replaces the whole argument list that
// `ps` and /proc show. In old syntax, for it runs before anything else.
'use strict';

var TAKES_PASSWORD = ['create_user', 'login', 'join', 'change_password', 'second_factor', 'operator'];

module.exports = function hidePassword() {
  if (TAKES_PASSWORD.indexOf(process.argv[2]) !== -1) process.title = 'mt ' + process.argv[2];
};
