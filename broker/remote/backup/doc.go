// Package backup takes a cluster's continuous backups (ADR 0043). A backup is a series of cuts. A
// cut is the state of all logs and of the metadata at one instant.
//
// Every broker with a store runs a Service, and follows the policy in the metadata (ADR 0078).
// The unfenced broker with the lowest ID is also the coordinator, and
// takes each cut in these steps:
//
//  1. Hold. All leaders note the ends of their logs, and then acknowledge no later records.
//  2. Commit a metadata record. The image that contains it is the cut's metadata.
//  3. Release. The cut counts if no hold expired. A partition takes part if the image has the
//     leader epoch that its leader noted.
//  4. Upload. The leaders copy the records that the previous cut does not have.
//  5. Write the index, commit the cut in the metadata, and write its restore point.
//
// Two coordinators may run concurrently. The commit succeeds only for a cut that continues the
// newest cut, which keeps the invariant of package catalog and makes deletion safe. Package
// sim/internal/explore/cuts has a model of these rules.
//
// The coordinator also verifies restore points regularly (ADR 0079). Any broker reads them for the
// restore of a topic (ADR 0077), and for the repair of its replicas (ADR 0082).
//
// Package archive accesses the store, and package restore rebuilds a cluster from a cut.
package backup
