// Package googleid obtains access tokens for Google Cloud.
//
// Google's library interprets the credential documents. This package selects the document, because the
// library probes for the metadata server only once in a process, and so takes an outage for its absence.
package googleid
