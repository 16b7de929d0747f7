// Package node runs a broker as an operating system process. It supplies the
// real clock, network and disks, and adds the parts that only a process has:
// signal handling, the HTTP endpoint for metrics and health checks, certificate
// reloading, OAuth key retrieval, profiling and the tuning of the Go runtime.
//
// The subpackages are:
//   - auditlog, which writes the audit log and copies it to a topic;
//   - buildinfo, which reports the version of the binary;
//   - container, which reads the configuration from environment variables;
//   - logging, which writes the process log without blocking;
//   - services, which runs services and supervises them as child processes.
//
// These packages do not parse command lines, and contain no broker logic.
package node
