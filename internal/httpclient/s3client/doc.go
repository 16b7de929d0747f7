// Package s3client creates the connectors' clients for Amazon S3 and compatible stores, such as
// Google Cloud Storage. Brokers use disk/object/s3store, which builds its own requests.
package s3client
