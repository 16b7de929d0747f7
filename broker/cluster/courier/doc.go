// Package courier sends requests from this broker to other brokers and delivers the responses. It
// carries transaction markers to partition leaders, and the leaders' verification requests to
// transaction coordinators.
//
// A broker opens a few connections to each other broker on demand, and each connection has one
// request in flight. Requests to this broker itself use no connection. An idle connection is
// checked before it is reused. A request is sent once. If no response arrives, its outcome is
// unknown, and the sender decides what to do.
package courier
