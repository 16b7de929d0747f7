// Package azureid obtains access tokens for Azure through Microsoft's library.
//
// The environment selects one kind of credential, in the order of DefaultAzureCredential. That chain is
// not used, because it takes an outage of the metadata service for the absence of an identity.
package azureid
