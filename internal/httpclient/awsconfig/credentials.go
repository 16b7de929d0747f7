package awsconfig

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/moldau/moldau/internal/security/identity"
)

const (
	provider identity.Provider = "AWS"
	// stsRegion applies to STS if no region is configured.
	stsRegion = "us-east-1"
	// extension is how much longer an instance role's credentials are used after a failed renewal. AWS
	// keeps accepting them during an outage of the metadata service.
	extension = 10 * time.Minute
)

// cache adapts a source to the SDK.
type cache struct {
	source *identity.Source[aws.Credentials]
}

func (c cache) Retrieve(ctx context.Context) (aws.Credentials, error) { return c.source.Get(ctx) }

// Expire discards the credentials of a configuration from Load, because a server has rejected them.
func Expire(credentials aws.CredentialsProvider) {
	if c, ok := credentials.(cache); ok {
		c.source.Expire()
	}
}

// chain runs the SDK's credential chain. Each fetch after the first reads the files again.
type chain struct {
	Options
	load   loadOptions
	unused *aws.Config
	// onEC2 means that the metadata service is known to exist.
	onEC2 bool
	// instanceRole means that the last credentials came from that service.
	instanceRole bool
}

func newChain(o Options, load loadOptions, loaded aws.Config) *chain {
	c := &chain{Options: o, load: append(load, config.WithDefaultRegion(cmp.Or(o.DefaultRegion, stsRegion)))}
	if loaded.Region != "" {
		c.unused = &loaded
	}
	c.onEC2 = !metadataDisabled() &&
		(os.Getenv(metadataVariable) != "" || identity.FirmwareHas("sys_vendor", "Amazon EC2") || identity.FirmwareHas("bios_version", "amazon"))
	return c
}

func (c *chain) fetch(ctx context.Context) (found aws.Credentials, expires time.Time, err error) {
	cfg, err := c.config(ctx)
	if err != nil {
		return found, expires, provider.Invalid(err.Error(), "check the AWS configuration files")
	}
	found, err = cfg.Credentials.Retrieve(ctx)
	if err == nil {
		c.instanceRole = found.Source == ec2rolecreds.ProviderName
		c.onEC2 = c.onEC2 || c.instanceRole
	}
	if err == nil && c.RoleARN != "" {
		found, err = c.assumeRole(ctx, cfg)
	}
	if err != nil {
		err = explain(err, c.onEC2)
		if c.instanceRole && c.RoleARN == "" && identity.Temporary(err) {
			expires = time.Now().Add(extension)
		}
		return aws.Credentials{}, expires, err
	}
	if found.CanExpire {
		expires = found.Expires
	}
	return found, expires, nil
}

func (c *chain) config(ctx context.Context) (aws.Config, error) {
	cfg := c.unused
	if cfg == nil {
		return config.LoadDefaultConfig(ctx, c.load...)
	}
	c.unused = nil
	return *cfg, nil
}

func (c *chain) assumeRole(ctx context.Context, cfg aws.Config) (aws.Credentials, error) {
	cfg.Region = cmp.Or(c.STSRegion, cfg.Region)
	return stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), c.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = cmp.Or(c.RoleSessionName, sessionName)
		o.Duration = time.Hour
		if c.ExternalID != "" {
			o.ExternalID = &c.ExternalID
		}
	}).Retrieve(ctx)
}
