// Package recordfile exports records to files and imports them from files. It supports JSON lines
// for programs and CSV for spreadsheets.
//
// Importing an exported file of either format restores the keys, values and headers byte for byte. The
// reader also accepts the variants that editors and spreadsheets save. If a file is ambiguous, the
// reader returns an error that names the line instead of guessing.
//
// This package does not connect to a cluster and does not depend on HTTP.
package recordfile
