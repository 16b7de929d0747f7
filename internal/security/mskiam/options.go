package mskiam

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/httpclient/awsconfig"
)

// The names in the client properties.
const (
	Mechanism     = "AWS_MSK_IAM"
	LoginModule   = "software.amazon.msk.auth.iam.IAMLoginModule"
	ClientHandler = "software.amazon.msk.auth.iam.IAMClientCallbackHandler"
	BearerHandler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
)

// sessionName is the Java library's default. The name is part of the principal, which must not change
// when a connection reauthenticates.
const sessionName = "aws-msk-iam-auth"

// parseOptions reads the options of sasl.jaas.config. It rejects an unknown option, because the client
// could otherwise connect with another identity than intended.
func parseOptions(given map[string]string) (o awsconfig.Options, err error) {
	var fips, ignored string
	ofRole := map[string]*string{
		"awsRoleExternalId": &o.ExternalID, "awsRoleAccessKeyId": &o.AccessKeyID,
		"awsRoleSecretAccessKey": &o.SecretAccessKey, "awsRoleSessionToken": &o.SessionToken,
	}
	general := map[string]*string{
		"awsProfileName": &o.Profile, "awsRoleArn": &o.RoleARN, "awsRoleSessionName": &o.RoleSessionName, "awsStsRegion": &o.STSRegion,
		"awsShouldUseFips": &fips,
		// The client always retries, and never falls back to other credentials.
		"awsDebugCreds": &ignored, "awsMaxRetries": &ignored, "awsMaxBackOffTimeMs": &ignored, "awsAddDefaultProviders": &ignored,
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		field := cmp.Or(general[name], ofRole[name])
		switch {
		case name == "awsMskRegionProvider":
			return o, errors.New("the option awsMskRegionProvider requires Java code: set AWS_REGION instead")
		case field == nil:
			return o, fmt.Errorf("the option %s is not supported for Amazon MSK: select the credentials with awsProfileName, awsRoleArn or AWS's environment variables", name)
		case ofRole[name] != nil && given["awsRoleArn"] == "":
			return o, fmt.Errorf("the option %s requires awsRoleArn", name)
		}
		*field = given[name]
	}
	if o.AccessKeyID+o.SecretAccessKey+o.SessionToken != "" && (o.AccessKeyID == "" || o.SecretAccessKey == "") {
		return o, errors.New("set both awsRoleAccessKeyId and awsRoleSecretAccessKey")
	}
	o.FIPS = strings.EqualFold(fips, "true")
	o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
	return o, nil
}
