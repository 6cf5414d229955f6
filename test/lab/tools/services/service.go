// A service that uses nats.go. See ../libraries.ts for its arguments and its output.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
)

func main() {
	options := []nats.Option{
		nats.MaxReconnects(-1),
		nats.ReconnectWait(50 * time.Millisecond),
		nats.Timeout(30 * time.Second),
		nats.ClosedHandler(func(nc *nats.Conn) { log.Fatalf("closed for good: %v", nc.LastError()) }),
	}
	if len(os.Args) > 2 {
		jwt := func() (string, error) { return os.Args[2], nil }
		options = append(options, nats.UserJWT(jwt, func([]byte) ([]byte, error) { return nil, nil }))
	}
	nc, err := nats.Connect(os.Args[1], options...)
	if err != nil {
		log.Fatal(err)
	}
	for _, subject := range []string{"service", "spare"} {
		nc.Subscribe(subject, func(request *nats.Msg) {
			request.Respond([]byte(strconv.FormatUint(nc.Stats().Reconnects, 10)))
		})
	}
	if err := nc.Flush(); err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	select {}
}
