package seatgrid

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
)

// reloadingTLS reads the certificate files before each handshake.
type reloadingTLS struct {
	credentials.TransportCredentials
	files  Credentials
	config atomic.Pointer[tls.Config]
}

func newReloadingTLS(files Credentials) (*reloadingTLS, *failure) {
	config, f := loadTLS(files)
	if f != nil {
		return nil, f
	}
	r := &reloadingTLS{TransportCredentials: credentials.NewTLS(config), files: files}
	r.config.Store(config)
	return r, nil
}

func (r *reloadingTLS) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	if config, f := loadTLS(r.files); f == nil {
		r.config.Store(config)
	} else {
		slog.Warn("seatgrid: keeping the previous certificates", "error", f.Message)
	}
	return credentials.NewTLS(r.config.Load()).ClientHandshake(ctx, authority, conn)
}

func (r *reloadingTLS) Clone() credentials.TransportCredentials { return r }

func loadTLS(files Credentials) (*tls.Config, *failure) {
	if files.CAFile == "" {
		return nil, invalid("CAFile", "is required, because credentials are only sent over TLS")
	}
	roots, err := os.ReadFile(files.CAFile)
	if err != nil {
		return nil, invalid("CAFile", "%v", err)
	}
	config := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: x509.NewCertPool()}
	if !config.RootCAs.AppendCertsFromPEM(roots) {
		return nil, invalid("CAFile", "%s has no PEM certificate", files.CAFile)
	}
	if files.CertFile == "" {
		if files.KeyFile != "" {
			return nil, invalid("CertFile", "is required with KeyFile")
		}
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(files.CertFile, cmp.Or(files.KeyFile, files.CertFile))
	if err != nil {
		return nil, invalid("CertFile", "cannot load %s and its key: %v", files.CertFile, err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}
