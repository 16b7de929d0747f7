package s3

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/httpclient/blob"
	"github.com/moldau/moldau/internal/httpclient/s3client"
	"github.com/moldau/moldau/internal/security/identity"
)

// Sink returns the connector that writes records to S3 objects.
func Sink() *sdk.Connector {
	v := vendor{
		group: "S3", partSizeKey: "s3.part.size", timeoutKey: "s3.request.timeout.ms", compressionKey: "s3.compression.type",
		aivenCompresses: true, open: openAmazon, check: checkAmazon, classify: classifyAmazon,
	}
	return v.complete(&sdk.Connector{
		Name: "s3-sink", Classes: []string{"io.confluent.connect.s3.S3SinkConnector", "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector"},
		About: "writes objects to Amazon S3 or an S3-compatible store",
		Config: []sdk.Key{
			{Name: "s3.bucket.name", Also: []string{"aws.s3.bucket.name"}, Need: true, Group: "S3", Doc: "The bucket to write to. It must already exist."},
			{Name: "s3.region", Also: []string{"aws.s3.region"}, Default: "us-west-2", Group: "S3", Doc: "The AWS region of the bucket."},
			{Name: "store.url", Also: []string{"aws.s3.endpoint"}, Group: "S3", Doc: "The URL of an S3-compatible server to use instead of Amazon S3."},
			{Name: "s3.path.style.access.enabled", Type: sdk.Bool, Default: "true", Group: "S3", Doc: "Whether to put the bucket in the URL path instead of the host name. Applies only if store.url is set."},
			{Name: "aws.access.key.id", Also: []string{"s3.credentials.provider.access_key_id"}, Group: "S3", Doc: "The AWS access key ID. By default credentials come from the AWS default chain: environment, profile or role."},
			{Name: "aws.secret.access.key", Also: []string{"s3.credentials.provider.secret_access_key"}, Type: sdk.Password, Group: "S3", Doc: "The AWS secret access key."},
			{Name: "s3.credentials.provider.class", Check: isProvider, Group: "S3", Doc: "The credentials provider. Only the AWS default chain and Aiven's provider, which uses the access key properties, are accepted."},
			{Name: "s3.ssea.name", Also: []string{"aws.s3.sse.algorithm"}, OneOf: []string{"AES256", "aws:kms", "aws:kms:dsse"}, Group: "S3", Doc: "The server-side encryption to request, for a bucket whose policy demands it."},
			{Name: "s3.sse.kms.key.id", Group: "S3", Doc: "The KMS key that encrypts the objects. It implies aws:kms."},
		},
		Always:   map[string]string{"s3.object.tagging": "false", "s3.wan.mode": "false"},
		NoEffect: []string{"s3.part.retries", "s3.retry.backoff.ms"},
	})
}

func isProvider(class string) error {
	if class != "" && shortClassName(class, "DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider", "AivenAWSCredentialsProvider") == "" {
		return fmt.Errorf("%s is not supported: set aws.access.key.id, or use credentials from the environment, a profile or a role", class)
	}
	return nil
}

// client returns an S3 client. It uses the AWS default credential chain unless credentials are
// configured.
func client(ctx context.Context, c *sdk.Config) (*s3.Client, error) {
	cfg, err := awsconfig.Load(ctx, awsconfig.Options{
		Region: c.Text("s3.region"), AccessKeyID: c.Text("aws.access.key.id"), SecretAccessKey: c.Text("aws.secret.access.key"),
	})
	if err != nil {
		return nil, err
	}
	endpoint := c.Text("store.url")
	pathStyle := endpoint != "" && c.Bool("s3.path.style.access.enabled")
	return s3client.New(cfg, s3client.Options{Endpoint: endpoint, PathStyle: pathStyle}), nil
}

func encryptionOf(c *sdk.Config) (s3client.Encryption, error) {
	return s3client.NewEncryption(c.Text("s3.ssea.name"), c.Text("s3.sse.kms.key.id"))
}

func openAmazon(ctx context.Context, t *sdk.Task) (blob.Writer, func(), error) {
	encryption, err := encryptionOf(t.Config)
	if err != nil {
		return nil, nil, err
	}
	to, err := client(ctx, t.Config)
	return &amazonWriter{to, new(t.Config.Text("s3.bucket.name")), encryption, t.Logger}, func() {}, err
}

func checkAmazon(ctx context.Context, c *sdk.Config) []sdk.Problem {
	if _, err := encryptionOf(c); err != nil {
		return []sdk.Problem{{Key: "s3.ssea.name", Text: err.Error()}}
	}
	to, err := client(ctx, c)
	if err == nil {
		_, err = to.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: new(c.Text("s3.bucket.name"))})
	}
	if err == nil {
		return nil
	}
	if cause, ok := errors.AsType[*identity.Error](err); ok {
		return []sdk.Problem{{Key: "aws.access.key.id", Text: cause.Error()}}
	}
	switch errorCode(err) {
	case "NotFound", "NoSuchBucket":
		return []sdk.Problem{{Key: "s3.bucket.name", Text: "the server has no bucket named " + c.Text("s3.bucket.name")}}
	case "Unauthorized":
		return []sdk.Problem{{Key: "aws.access.key.id", Text: "the server rejected the credentials: check the access key and its secret"}}
	case "Forbidden", "AccessDenied":
		return []sdk.Problem{{Key: "aws.access.key.id", Text: "the server denied this access key access to the bucket: s3:ListBucket and s3:PutObject are required"}}
	}
	return []sdk.Problem{{Key: "store.url", Text: "cannot reach the server: " + err.Error()}}
}
