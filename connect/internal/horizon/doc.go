// Package horizon lets a change capture source identify the latest change that its topics may contain.
//
// The worker stores an offset after its records, so the topics of a killed worker can have later changes
// than the offset. If the database then loses only those changes, the offset is still valid. The worker
// therefore stores a second offset, the horizon, before the records. A task that starts verifies that the
// database has its horizon, and resumes from its main offset.
package horizon
