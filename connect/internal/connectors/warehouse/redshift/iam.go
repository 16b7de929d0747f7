package redshift

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/security/identity"
)

// errIAM marks a failure to obtain a temporary password.
var errIAM = errors.New("cannot obtain a password through IAM")

// account is a database user.
type account struct {
	User     string `json:"dbUser" xml:"DbUser"`
	Password string `json:"dbPassword" xml:"DbPassword"`
}

// target is the cluster or the workgroup that issues passwords.
type target struct{ cluster, workgroup, region string }

func targetOf(c *sdk.Config) (target, error) {
	t := target{c.Text(clusterKey), c.Text(workgroupKey), c.Text(regionKey)}
	standard := regexp.MustCompile(`^([\w-]+)\.\w+\.([\w-]+)\.redshift(-serverless)?\.amazonaws\.(com|com\.cn|eu)$`).FindStringSubmatch(c.Lower(domainKey))
	switch {
	case standard != nil && t.cluster+t.workgroup != "":
		t.region = standard[2]
	case standard != nil && standard[3] == "":
		t.cluster, t.region = standard[1], standard[2]
	case standard != nil:
		t.workgroup, t.region = standard[1], standard[2]
	case t.cluster+t.workgroup == "" || t.region == "":
		return t, fmt.Errorf("with a custom host name, set %s, and %s or %s", regionKey, clusterKey, workgroupKey)
	case c.Text("aws.access.key.id") == "" && !c.Host.Identity: // that host receives the password
		return t, errors.New("with a custom host name, the worker's own role requires connector.host.identity.enable=true in the worker")
	}
	return t, nil
}

// login returns the account for a new connection.
func login(ctx context.Context, c *sdk.Config) (account, error) {
	if c.Lower(authKey) != "iam" {
		return account{c.Text(userKey), c.Text("aws.redshift.password")}, nil
	}
	a, err := temporaryAccount(ctx, c)
	if identity.Temporary(err) {
		err = sdk.Retriable(err)
	}
	if err != nil {
		return a, cmp.Or(ctx.Err(), fmt.Errorf("%w: %w", errIAM, err))
	}
	return a, nil
}

func temporaryAccount(ctx context.Context, c *sdk.Config) (account, error) {
	t, err := targetOf(c)
	if err != nil {
		return account{}, err
	}
	cfg, err := loadAWS(ctx, c, t.region)
	if err != nil {
		return account{}, err
	}
	req, permission, err := t.request(ctx, cfg, c)
	if err != nil {
		return account{}, err
	}
	limited, cancel := context.WithTimeout(ctx, identity.RequestTimeout)
	defer cancel()
	req.Close = true
	resp, err := cfg.HTTPClient.Do(req.WithContext(limited))
	if err != nil {
		return account{}, sdk.Retriable(err)
	}
	defer resp.Body.Close()
	body, err := httpclient.ReadBody(resp.Body, httpclient.DocumentBytesMax)
	if err != nil {
		return account{}, sdk.Retriable(err)
	}
	return parseAccount(resp.StatusCode, body, permission)
}

func loadAWS(ctx context.Context, c *sdk.Config, region string) (aws.Config, error) {
	return awsconfig.Load(ctx, awsconfig.Options{Region: region, AccessKeyID: c.Text("aws.access.key.id"), SecretAccessKey: c.Text("aws.secret.access.key")})
}

// request returns the request for a password, and the IAM action that it needs.
func (t target) request(ctx context.Context, cfg aws.Config, c *sdk.Config) (*http.Request, string, error) {
	database := c.Text("aws.redshift.database")
	if t.workgroup != "" {
		body, _ := json.Marshal(map[string]string{"workgroupName": t.workgroup, "dbName": database}) // strings cannot fail
		header := http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"RedshiftServerless.GetCredentials"}}
		req, err := awsconfig.Service{ID: "Redshift Serverless"}.Request(ctx, cfg, header, body)
		return req, "redshift-serverless:GetCredentials", err
	}
	form := url.Values{"Action": {"GetClusterCredentialsWithIAM"}, "Version": {"2012-12-01"}, "ClusterIdentifier": {t.cluster}, "DbName": {database}}
	if user := c.Text(userKey); user != "" {
		form.Set("Action", "GetClusterCredentials")
		form.Set("DbUser", user)
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	req, err := awsconfig.Service{ID: "Redshift"}.Request(ctx, cfg, header, []byte(form.Encode()))
	return req, "redshift:" + form.Get("Action"), err
}

// parseAccount parses the response of either API. It omits error messages, which can quote the session token.
func parseAccount(status int, body []byte, permission string) (account, error) {
	var r struct {
		account
		Named  account `xml:"GetClusterCredentialsResult"`
		Mapped account `xml:"GetClusterCredentialsWithIAMResult"`
		Code   string  `json:"__type" xml:"Error>Code"`
	}
	if json.Unmarshal(body, &r) != nil {
		_ = xml.Unmarshal(body, &r) // the status remains
	}
	a := cmp.Or(r.account, r.Named, r.Mapped)
	if status == http.StatusOK && a.Password != "" {
		return a, nil
	}
	err := fmt.Errorf("the response has status %d %.100s", status, r.Code)
	if status == http.StatusOK || httpclient.TemporaryStatus(status) || strings.Contains(r.Code, "Throttl") {
		return account{}, sdk.Retriable(err)
	}
	return account{}, fmt.Errorf("%w: check the AWS credentials and the name of the cluster or workgroup, and grant %s", err, permission)
}
