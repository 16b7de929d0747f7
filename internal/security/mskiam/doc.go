// Package mskiam authenticates Kafka clients to Amazon MSK with AWS credentials. It accepts the client
// properties of AWS's Java library aws-msk-iam-auth.
//
// Both of MSK's mechanisms send a presigned request for the action kafka-cluster:Connect. AWS_MSK_IAM
// sends its parameters as JSON, and OAUTHBEARER sends its URL as the token. The AWS SDK signs both. The
// mechanism of franz-go covers only the first, and cannot take the region from a profile.
package mskiam
