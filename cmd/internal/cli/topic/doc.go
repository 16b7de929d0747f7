// Package topic implements "moldau topic", which creates, lists, describes,
// alters and deletes topics and runs leader elections.
package topic
