// Package kafkatools compares Moldau's versions of Kafka's command-line tools with the originals.
//
// Each file testdata/NAME.txt is a scenario. TestMatchesKafkasTools, which is heavy, plays a
// scenario twice on the same cluster: with Kafka's tools, and then with Moldau's. It does so on
// Apache Kafka and on Moldau, and compares each call's exit status, its standard output, and the
// message on its standard error. Topics and groups are deleted after each pass. A scenario must undo
// its other changes itself. With -rewrite, the test records the results on Moldau in
// testdata/NAME.golden. TestMatchesRecordings needs no Java and compares with those files.
//
// A scenario has one step on each line. Lines that start with # are comments.
//
//	cluster three                      use three Moldau nodes, and do not run on Apache Kafka
//	mask REGEX                         hide matching text in the output of all calls
//	$ TOOL ARGUMENT...                 call a tool; quotes work as in a shell
//	file NAME "TEXT"                   write $DIR/NAME; the text is a Go string literal
//	produce TOPIC PARTITION N [BYTES]  append N records with timestamps from 2024-01-01T00:00:00Z, one a minute
//	member TYPE GROUP TOPIC            add a classic, static, connect, consumer, share or streams member
//	transaction ID TOPIC               open a transaction with one record in partition 0
//	leave                              remove all members and end all transactions
//	stop ID, start ID                  stop or start one of three nodes
//
// Indented lines modify the preceding call.
//
//	stdin "TEXT"            the standard input, as a Go string literal
//	differs PARTS: REASON   accept a difference in stdout, stderr or status
//	unordered               ignore the order of lines, and of the words in the message
//	mask REGEX              hide matching text, or only the first group if there is one
//	await TEXT              repeat the call until its standard output contains the text
//	save NAME REGEX         set $NAME to the first group of a match in the standard output
//	unrecorded              record only the exit status, because the output depends on Moldau's release
//	alone                   run Kafka's tool in a new JVM, because the call reaches System.exit or similar
//
// Arguments and files may contain these variables. $B is "--bootstrap-server $BROKER", and $C is
// "--bootstrap-controller $CONTROLLER". $SASL is a SASL_SSL listener with the PLAIN users admin and
// eve, whose password is "secret". $MTLS is a listener that requires a client certificate. $CA and
// $KEY are PEM files with the CA and with a client's key and certificate. $DEAD is an address that
// closes every connection. $DATA is the log directory of node 1. $KAFKA is a log directory that
// Apache Kafka has written.
package kafkatools
