// Package fakegcs tests S3 clients against the restrictions that users report for the S3 interface
// of Google Cloud Storage, and against redirects. Every component that calls S3 runs the same cases.
package fakegcs
