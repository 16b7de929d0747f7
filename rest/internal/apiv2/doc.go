// Package apiv2 serves version 2 of Confluent's REST Proxy API: metadata, producing and consumer instances.
package apiv2
