// Package fakemsk imitates the IAM authentication of Amazon MSK and the AssumeRole action of AWS STS on
// loopback. It verifies signatures as the README of aws-msk-iam-auth specifies, without the AWS SDK.
package fakemsk
