// Package salesforce implements the sources and sinks for Salesforce.
//
// The bulk source runs one Bulk API 2.0 query for each interval of modification times. The event
// sources subscribe to the Pub/Sub API. The change event source also runs a bulk query for its
// snapshot, and when Salesforce reports that it has omitted events. The sinks write with the sObject
// Collections resources of the REST API.
//
// All records have the flat fields of the object's description, whichever API delivered them.
package salesforce
