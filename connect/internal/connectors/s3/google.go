package s3

import (
	"context"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// GCSSink returns the connector that writes records to Google Cloud Storage.
func GCSSink() *sdk.Connector {
	const group = "Google Cloud Storage"
	d := cloud{
		service: openGoogle, bucketKey: "gcs.bucket.name", endpointKey: "gcs.endpoint",
		credentialKeys: []string{"gcs.credentials.json", "gcs.credentials.path"},
	}
	v := vendor{
		group: group, partSizeKey: "gcs.part.size", timeoutKey: "gcs.request.timeout.ms", compressionKey: "gcs.compression.type",
		open: d.open, check: d.check, classify: classifyCloud,
	}
	return v.complete(&sdk.Connector{
		Name: "gcs-sink", Classes: []string{"io.confluent.connect.gcs.GcsSinkConnector", "io.aiven.kafka.connect.gcs.GcsSinkConnector"},
		About: "writes objects to Google Cloud Storage",
		Config: []sdk.Key{
			{Name: "gcs.bucket.name", Need: true, Group: group, Doc: "The bucket to write to. It must already exist."},
			{Name: "gcs.credentials.json", Type: sdk.Password, Group: group, Doc: "The key of a service account, as JSON."},
			{Name: "gcs.credentials.path", Group: group, Path: true,
				Doc: "The file on the worker that holds the key of a service account."},
			{Name: "gcs.credentials.default", Type: sdk.Bool, Default: "true", Group: group, Doc: "Whether to use the worker's default credentials if no key is set. Set it to false for an emulator."},
			{Name: "gcs.endpoint", Also: []string{"store.url"}, Group: group, Doc: "The URL of a regional endpoint, a private endpoint or an emulator."},
		},
		NoEffect: []string{"gcs.part.retries", "gcs.retry.", "gcs.user.agent", "kafka.retry.backoff.ms"},
	})
}

func openGoogle(ctx context.Context, client *blob.Client, c *sdk.Config) (blob.Service, error) {
	return client.Google(ctx, blob.GoogleOptions{
		Bucket: c.Text("gcs.bucket.name"), Endpoint: c.Text("gcs.endpoint"),
		Key: secret(c, "gcs.credentials.json"), KeyFile: secret(c, "gcs.credentials.path"),
		Anonymous: !c.Bool("gcs.credentials.default"), AnonymousSetting: "gcs.credentials.default=false",
	})
}
