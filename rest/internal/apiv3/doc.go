// Package apiv3 serves version 3 of Confluent's REST Proxy API: administration and producing.
package apiv3
