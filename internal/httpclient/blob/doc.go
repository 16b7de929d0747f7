// Package blob contains the clients of Azure Blob Storage and Google Cloud Storage, which the brokers
// and the sink connectors share. It also turns such a client, or that of package s3store, into an
// object.Store.
//
// The clients follow these rules:
//   - They set no deadline, and repeat a request only after they have removed the cause of its failure.
//   - Only the service's own response confirms a write or gives a permanent error, because a proxy
//     can respond with any status. Permanent errors match the errors of package object.
//   - The service verifies a checksum of each upload.
//   - They follow no redirects, and their errors contain no query, which can hold a secret.
package blob
