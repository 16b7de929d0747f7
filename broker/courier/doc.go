// Package courier carries requests from this broker to others, and their
// answers back: the ends of transactions to the leaders of partitions, the
// questions of these leaders to transaction coordinators.
//
// A broker has a few connections to each other one, made when they are first
// needed, with one request at a time on each. What is for this broker itself
// takes no connection. A connection that was idle is checked before it is used.
// A request is sent once: whether it was carried out is not known when no
// answer comes, and who sent it decides what follows.
package courier
