package client

import (
	"errors"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

// Group is the group of the connection properties.
const Group = "Connection"

// URIKey returns the property that holds the connection string.
func URIKey(name string) sdk.Key {
	return sdk.Key{
		Name: name, Type: sdk.Password, Need: true, Group: Group, Doc: "The connection string, such as mongodb://user:password@host:27017/?replicaSet=rs0.",
		Check: func(value string) error {
			_, err := ParseURI(value)
			return err
		},
	}
}

// Keys returns the connection properties of MongoDB's own connectors.
func Keys(more ...sdk.Key) []sdk.Key {
	return slices.Concat([]sdk.Key{
		URIKey("connection.uri"),
		{Name: "connection.ssl.truststore", Group: Group, Path: true,
			Doc: "The file with the CA certificates used to verify the servers, in JKS, PKCS #12 or PEM " +
				"format."},
		{Name: "connection.ssl.truststorePassword", Type: sdk.Password, Group: Group, Doc: "The password of the truststore."},
		{Name: "connection.ssl.keystore", Group: Group, Path: true,
			Doc: "The file with the client certificate and its key, in JKS, PKCS #12 or PEM format."},
		{Name: "connection.ssl.keystorePassword", Type: sdk.Password, Group: Group, Doc: "The password of the keystore."},
		{Name: "server.api.version", OneOf: []string{"1"}, Group: Group, Doc: "The version of the Stable API to request."},
	}, more)
}

// Paths returns the files that the connection string in a property names.
func Paths(c *sdk.Config, key string) []sdk.Path {
	o, err := ParseURI(c.Text(key))
	if err != nil { // the property's check reports it
		return nil
	}
	return []sdk.Path{
		{Key: key, Name: o.Values.Get("tlscafile")}, {Key: key, Name: o.Values.Get("tlscertificatekeyfile")},
	}
}

// ReadOptions reads the properties of Keys.
func ReadOptions(c *sdk.Config) (*Options, error) {
	o, err := ParseURI(c.Text("connection.uri"))
	if err != nil {
		return nil, err
	}
	o.APIVersion = c.Text("server.api.version")
	ReadStores(o, c, "connection.ssl.", "Password")
	return o, nil
}

// ReadStores reads the properties prefix+keystore and prefix+truststore, their passwords, and what the
// worker permits.
func ReadStores(o *Options, c *sdk.Config, prefix, passwordSuffix string) {
	o.Host = c.Host
	for _, store := range []string{"keystore", "truststore"} {
		o.Stores["ssl."+store+".location"], o.Stores["ssl."+store+".password"] = c.Text(prefix+store), c.Text(prefix+store+passwordSuffix)
	}
}

// Classify marks a transient error as retriable.
func Classify(err error) error {
	if Transient(err) {
		return sdk.Retriable(err)
	}
	return err
}

// PropertyError is an error that one property has caused.
type PropertyError struct {
	Key string
	Err error
}

func (e *PropertyError) Error() string { return e.Key + ": " + e.Err.Error() }

// Blame attributes an error to a property. It returns nil for a nil error.
func Blame(key string, err error) error {
	if err == nil {
		return nil
	}
	return &PropertyError{key, err}
}

// Problems converts an error to a validation result. key is the property to report if the error names
// none.
func Problems(key string, err error) []sdk.Problem {
	if e, ok := errors.AsType[*PropertyError](err); ok {
		key, err = e.Key, e.Err
	}
	if err == nil {
		return nil
	}
	return []sdk.Problem{{Key: key, Text: err.Error()}}
}
