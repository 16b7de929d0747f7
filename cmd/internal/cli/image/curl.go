package image

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/pemfile"
)

// curl holds the options of curl that Compose files use to check a service or to create a connector.
// The image has no shared libraries, so it cannot contain curl itself.
type curl struct {
	method, user, output, writeOut, ca    string
	headers, data                         []string
	fail, include, head, insecure, follow bool
	seconds                               float64
}

const statusVariable = "%{http_code}"

func curlCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "curl URL", Short: "Send an HTTP request, with a subset of curl's options", DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error { return runCurl(args, a.In, a.Out) },
	}
}

func (c *curl) flags() *pflag.FlagSet {
	f := pflag.NewFlagSet("curl", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVarP(&c.method, "request", "X", "", "method")
	f.StringArrayVarP(&c.headers, "header", "H", nil, "header, as NAME: VALUE")
	f.StringArrayVarP(&c.data, "data", "d", nil, "request body, @FILE, or @- for the standard input")
	f.StringVarP(&c.user, "user", "u", "", "USER:PASSWORD")
	f.StringVarP(&c.output, "output", "o", "-", "file for the response")
	f.StringVarP(&c.writeOut, "write-out", "w", "", "text to print at the end, with "+statusVariable)
	f.StringVar(&c.ca, "cacert", "", "CA certificate file")
	f.BoolVarP(&c.fail, "fail", "f", false, "fail if the status is 400 or higher")
	f.BoolVarP(&c.include, "include", "i", false, "print the response headers")
	f.BoolVarP(&c.head, "head", "I", false, "request only the headers")
	f.BoolVarP(&c.insecure, "insecure", "k", false, "do not verify the server's certificate")
	f.BoolVarP(&c.follow, "location", "L", false, "follow redirects that keep the method")
	f.Float64VarP(&c.seconds, "max-time", "m", 300, "timeout in seconds")
	f.BoolP("silent", "s", false, "has no effect: there is no progress meter")
	f.BoolP("show-error", "S", false, "has no effect: errors are always printed")
	return f
}

func runCurl(args []string, in io.Reader, out io.Writer) error {
	var c curl
	f := c.flags()
	switch err := f.Parse(args); {
	case errors.Is(err, pflag.ErrHelp):
		_, err = fmt.Fprint(out, "Usage: curl [OPTION]... URL\nThis is Moldau's replacement for curl. It has only these options:\n", f.FlagUsages())
		return err
	case err != nil:
		return fmt.Errorf("curl: %w: this image has only the options that curl --help lists", err)
	case f.NArg() != 1:
		return errors.New("curl: expected one URL")
	case strings.Contains(strings.ReplaceAll(c.writeOut, statusVariable, ""), "%{"):
		return errors.New("curl: --write-out supports only " + statusVariable)
	}
	req, err := c.request(f.Arg(0), in)
	if err != nil {
		return err
	}
	status, err := c.send(req, out)
	_, writeErr := strings.NewReplacer(statusVariable, fmt.Sprintf("%03d", status), `\n`, "\n").WriteString(out, c.writeOut)
	return errors.Join(err, writeErr)
}

// body joins the values of --data. Like curl, it removes the line breaks from files.
func (c *curl) body(in io.Reader) (string, error) {
	var parts []string
	for _, part := range c.data {
		if file, ok := strings.CutPrefix(part, "@"); ok {
			read := os.ReadFile
			if file == "-" {
				read = func(string) ([]byte, error) { return io.ReadAll(in) }
			}
			content, err := read(file)
			if err != nil {
				return "", err
			}
			part = strings.NewReplacer("\r", "", "\n", "").Replace(string(content))
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "&"), nil
}

func (c *curl) request(url string, in io.Reader) (*http.Request, error) {
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	body, err := c.body(in)
	if err != nil {
		return nil, err
	}
	method := http.MethodGet
	if c.head {
		method = http.MethodHead
	} else if len(c.data) > 0 {
		method = http.MethodPost
	}
	req, err := http.NewRequest(cmp.Or(c.method, method), url, strings.NewReader(body))
	if err != nil {
		return nil, errors.New("curl: invalid URL or method") // the cause quotes the URL, which can have a password
	}
	req.Header.Set("Accept", "*/*")
	if len(c.data) > 0 {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if user, password, _ := strings.Cut(c.user, ":"); c.user != "" {
		req.SetBasicAuth(user, password)
	}
	for _, header := range c.headers {
		name, value, _ := strings.Cut(header, ":")
		req.Header.Set(name, strings.TrimSpace(value))
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	return req, nil
}

func (c *curl) client() (*http.Client, error) {
	o := httpclient.Options{TLS: &tls.Config{InsecureSkipVerify: c.insecure}, Timeout: time.Duration(c.seconds * float64(time.Second)), NoKeepAlive: true}
	if c.follow {
		o.Redirects = httpclient.FollowReads
	}
	if c.ca != "" {
		text, err := pemfile.Read(os.ReadFile, c.ca)
		if err != nil {
			return nil, err
		}
		var found bool
		o.TLS.RootCAs, found = pemfile.Pool(text)
		if !found {
			return nil, fmt.Errorf("curl: %s contains no PEM certificate", c.ca)
		}
	}
	return httpclient.New(o), nil
}

// send writes the response, and returns its status or 0.
func (c *curl) send(req *http.Request, out io.Writer) (status int, err error) {
	client, err := c.client()
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if c.fail && resp.StatusCode >= http.StatusBadRequest {
		return resp.StatusCode, fmt.Errorf("curl: the server responded with %s", resp.Status)
	}
	var head bytes.Buffer
	if c.include || c.head {
		fmt.Fprintf(&head, "%s %s\r\n", resp.Proto, resp.Status)
		_ = resp.Header.Write(&head) // a buffer cannot fail
		head.WriteString("\r\n")
	}
	if c.output != "-" {
		file, createErr := os.Create(c.output)
		if createErr != nil {
			return resp.StatusCode, createErr
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		out = file
	}
	_, err = io.Copy(out, io.MultiReader(&head, resp.Body))
	return resp.StatusCode, err
}
