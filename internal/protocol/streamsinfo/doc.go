// Package streamsinfo defines what an instance of a Moldau Streams application reports about its topics.
//
// The report is the field "topics" of the JSON user data with which the instance joins its group.
// DescribeGroups returns that data, so tools need no connection to the application.
package streamsinfo
