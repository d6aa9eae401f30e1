// Sends an order to Ringtail: RINGTAIL_KEY=... send 127.0.0.1:7001 example.org
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"

	ringtailv1 "example/ringtail/v1"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: send ADDRESS SITE")
	}
	// Use credentials.NewTLS for a node with TLS.
	connection, err := grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()

	order := &ringtailv1.Event{
		// An event with the same id counts once, so it is safe to send it again.
		IdText:  "order-1001",
		Name:    "purchase",
		OrderId: "1001",
		UserId:  "customer-7",
		Revenue: &ringtailv1.Revenue{Amount: "59.90", Currency: "USD"},
		Props:   map[string]string{"client": "go"},
	}
	request := &ringtailv1.CollectRequest{Site: os.Args[2], Events: []*ringtailv1.Event{order}}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+os.Getenv("RINGTAIL_KEY"))

	var trailer metadata.MD
	collector := ringtailv1.NewCollectorClient(connection)
	response, err := collector.Collect(ctx, request, grpc.UseCompressor(gzip.Name), grpc.Trailer(&trailer))
	if err != nil {
		kind := append(trailer.Get("ringtail-error-kind"), "unknown")[0]
		log.Fatalf("failed (%s): %v", kind, err)
	}
	for _, dropped := range response.Dropped {
		fmt.Printf("event %d was dropped: %s %s\n", dropped.Position, dropped.Reason, dropped.Error)
	}
	fmt.Printf("%d accepted, %d duplicate\n", response.Accepted, response.Duplicate)
}
