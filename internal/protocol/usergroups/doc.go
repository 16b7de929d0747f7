// Package usergroups names the properties that give users their groups, and lets a client ask whether a
// broker assigns groups. Any cluster stores ACLs for Group principals, but only such a broker enforces them.
package usergroups
