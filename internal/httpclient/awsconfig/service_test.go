package awsconfig

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

// The test only computes URLs.
func TestEndpoint(t *testing.T) {
	s := fakeidentity.Start(t)
	for env, want := range map[string]string{
		"AWS_REGION=us-east-1":      "https://kms.us-east-1.amazonaws.com",
		"AWS_REGION=cn-north-1":     "https://kms.cn-north-1.amazonaws.com.cn",
		"AWS_REGION=eusc-de-east-1": "https://kms.eusc-de-east-1.amazonaws.eu",

		"AWS_REGION=us-gov-west-1 AWS_USE_FIPS_ENDPOINT=true":  "https://kms-fips.us-gov-west-1.amazonaws.com",
		"AWS_REGION=eu-west-1 AWS_USE_DUALSTACK_ENDPOINT=true": "https://kms.eu-west-1.api.aws",

		"AWS_ENDPOINT_URL=https://a.test":                                     "https://a.test",
		"AWS_ENDPOINT_URL=https://a.test AWS_ENDPOINT_URL_KMS=https://b.test": "https://b.test",
	} {
		t.Run(env, func(t *testing.T) {
			fakeidentity.Setenv(t, append(s.Env(), strings.Fields(env)...)...)
			cfg, err := Load(t.Context(), Options{})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := (Service{ID: "KMS"}).endpoint(t.Context(), cfg); got != want {
				t.Errorf("got %s, %v, want %s", got, err, want)
			}
		})
	}
}
