package s3

import (
	"context"
	"errors"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// AzureSink returns the connector that writes records to Azure Blob Storage.
func AzureSink() *sdk.Connector {
	const group = "Azure"
	d := cloud{
		service: openAzure, bucketKey: "azblob.container.name", endpointKey: "azblob.endpoint",
		credentialKeys: []string{"azblob.account.key", "azblob.sas.token", "azblob.connection.string"},
	}
	v := vendor{
		group: group, partSizeKey: "azblob.block.size", timeoutKey: "azblob.request.timeout.ms", compressionKey: "az.compression.type",
		open: d.open, check: d.check, classify: classifyCloud, dropsDots: true,
	}
	return v.complete(&sdk.Connector{
		Name: "azure-blob-sink", Classes: []string{"io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector", "io.aiven.kafka.connect.azure.sink.AzureBlobSinkConnector"},
		About: "writes objects to Azure Blob Storage",
		Config: []sdk.Key{
			{Name: "azblob.container.name", Also: []string{"azure.storage.container.name"}, Need: true, Group: group, Doc: "The container to write to. It must already exist."},
			{Name: "azblob.account.name", Group: group, Doc: "The storage account. It is required unless a connection string is set."},
			{Name: "azblob.account.key", Type: sdk.Password, Group: group, Doc: "An access key of the account. By default the connector uses the worker's Azure identity."},
			{Name: "azblob.sas.token", Type: sdk.Password, Group: group, Doc: "A shared access signature with the permissions read, write and list."},
			{Name: "azblob.connection.string", Also: []string{"azure.storage.connection.string"}, Type: sdk.Password, Group: group, Doc: "A connection string of the account."},
			{Name: "azblob.endpoint", Also: []string{"store.url"}, Group: group, Doc: "The URL of the account, if it is not in Azure's public cloud."},
		},
		NoEffect: []string{"azblob.retry.", "azblob.connection.timeout.ms", "azure.retry.", "azure.user.agent", "kafka.retry.backoff.ms"},
	})
}

func openAzure(ctx context.Context, client *blob.Client, c *sdk.Config) (blob.Service, error) {
	o, err := blob.AzureOptions{
		Account: c.Text("azblob.account.name"), Container: c.Text("azblob.container.name"), Endpoint: c.Text("azblob.endpoint"),
		Key: secret(c, "azblob.account.key"), SAS: secret(c, "azblob.sas.token"),
	}.WithConnectionString(secret(c, "azblob.connection.string"))
	if err != nil {
		return nil, err
	}
	if o.Account == "" && o.Endpoint == "" {
		return nil, errors.New("the storage account is missing: set azblob.account.name or azblob.connection.string")
	}
	return client.Azure(ctx, o)
}
