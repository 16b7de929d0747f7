// Package object defines the object store interface that the broker uses for tiered logs and
// backups. It is injected like the clock, the network and the disk.
//
// Package dirstore implements it in a directory, and package s3store on Amazon S3 and compatible
// servers. Package storeurl also opens stores in Azure Blob Storage and Google Cloud Storage. Package
// simstore keeps objects in memory and injects faults. All pass the contract test in package objecttest.
//
// A user may assume only that a Put that returned nil is whole, durable and readable. In
// particular:
//
//   - A Put or Delete that returned an error may still take effect, even much later.
//   - A listing may omit recent objects and include deleted ones.
//   - A read may return corrupt bytes, so objects need their own checksums.
//   - There are no conditional writes. Never put different contents under one name.
package object
