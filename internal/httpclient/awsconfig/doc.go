// Package awsconfig loads the configuration of the AWS SDK, and applies the rules of package
// httpclient to it.
package awsconfig
