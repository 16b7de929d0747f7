// Package dataflow builds the graph of a cluster's data flow, for the console and the command line.
//
// Sources.Complete gathers Facts from the brokers and the services. Build is a pure function from Facts
// to a Graph, in which every edge connects a topic with something that writes or reads it. The graph can
// have cycles. Graph.View selects a part of limited size, and Graph.Uses lists the neighbors of one node.
//
// Two rules hold:
//
//   - A source that fails, is slow or denies access becomes a Gap. Every result carries the gaps, so a
//     caller can distinguish "unused" from "unknown".
//   - The graph names only the topics in Facts.Topics, unless Facts.AllTopics is set. Callers apply ACLs
//     by passing the topics and groups that the user may describe.
package dataflow
