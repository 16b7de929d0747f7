package redshift

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

// The test obtains passwords, but opens no connection to the hosts that it names.
func TestIAMPasswords(t *testing.T) {
	tokens := fakeidentity.Start(t)
	url := fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signedFor := func(service string) bool {
			return strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/"+service+"/") && tokens.Valid(r.Header.Get("X-Amz-Security-Token"))
		}
		cluster := r.PostFormValue("ClusterIdentifier")
		body, _ := io.ReadAll(r.Body)
		switch {
		case signedFor("redshift") && cluster == "shop":
			fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><DbUser>%[1]s:%[2]s</DbUser><DbPassword>p</DbPassword></%[1]sResult></%[1]sResponse>", r.PostFormValue("Action"), r.PostFormValue("DbUser"))
		case signedFor("redshift-serverless") && string(body) == `{"dbName":"dev","workgroupName":"shop"}`:
			fmt.Fprint(w, `{"dbUser":"IAMR:moldau","dbPassword":"p"}`)
		default:
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>")
		}
	}))
	fakeidentity.Setenv(t, tokens.Env()...)
	fakeidentity.Setenv(t, append(tokens.AWSEnv(), "AWS_ENDPOINT_URL="+url)...)
	const suffix = ".abc.eu-west-1.redshift.amazonaws.com"
	for _, c := range []struct {
		host, user, cluster string
		sts                 int
		want                string
	}{
		{host: "shop" + suffix, user: "kafka", want: "{GetClusterCredentials:kafka p}"},
		{host: "shop" + suffix, want: "{GetClusterCredentialsWithIAM: p}"},
		{host: "shop.111122223333.eu-west-1.redshift-serverless.amazonaws.com", want: "{IAMR:moldau p}"},
		{host: "other" + suffix, want: "403 AccessDenied"},
		{host: "shop" + suffix, sts: 503, want: "token service is unavailable"},
		{host: "127.0.0.1", cluster: "shop", want: "connector.host.identity.enable"},
	} {
		tokens.Fail(c.sts)
		config, _ := sdk.NewConfig(keys(), map[string]string{
			authKey: "iam", domainKey: c.host, userKey: c.user, clusterKey: c.cluster, regionKey: "us-east-2", "aws.redshift.database": "dev",
		})
		a, err := login(t.Context(), config)
		if got := fmt.Sprint(a, err); !strings.Contains(got, c.want) || sdk.IsRetriable(err) != (c.sts != 0) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
