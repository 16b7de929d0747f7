// Package saas groups the connectors for the business systems Salesforce and ServiceNow, and holds the tests
// that they share.
package saas
