// Package emulator starts Azurite and fake-gcs-server for heavy tests. Each has one empty bucket, and
// runs behind a proxy that can simulate an outage.
package emulator
