// Package sdk is the API for writing connectors. A connector is a value of type Connector, which
// defines its configuration properties, divides its work into tasks and opens those tasks.
//
// This package does not depend on Kafka or on the worker. The worker handles converters,
// transforms, retries, dead-letter topics, restarts and offset storage.
//
//	source:  SourceTask.Poll ──► records, each with a source partition and offset ──► topic
//	sink:    topic ──► SinkTask.Put, then Flush returns the offsets to commit
//
// # Writing a connector
//
//  1. List the properties in Connector.Config. The worker validates their values before it starts
//     any task. It rejects unknown properties by name, so that a setting is never silently ignored.
//  2. A source task reads its offsets at startup with Task.Offset. In each record, it sets the
//     offset from which to resume after that record. The worker stores an offset once its record is
//     written. After a crash, the task resumes from the stored offset, so records may be duplicated
//     but are never lost.
//  3. A sink task writes records in Put, or buffers them until Flush. Records that Flush has not
//     confirmed are delivered again. A sink that writes by key or to deterministic names therefore
//     achieves exactly-once delivery.
//  4. Mark transient errors with Retriable. Report a record that can never be written with
//     Task.Reject; the user's errors.tolerance setting decides whether the task fails. Report a
//     record that the configuration drops on purpose with Task.Skip. Never drop a record silently.
//     Report work that a running task cannot do, such as one table, with Task.ReportProblem.
//
// Use Task.Now and Task.Sleep for time, so that tests do not have to wait. Package sdktest tests a
// connector with crashes, restarts and a hostile destination.
package sdk
