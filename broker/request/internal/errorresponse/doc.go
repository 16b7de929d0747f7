// Package errorresponse builds the response to a Kafka request that fails as a whole.
package errorresponse
