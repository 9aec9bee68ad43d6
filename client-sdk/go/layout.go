package seatgrid

import (
	"context"
	"io"
	"os"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

const (
	// The nodes' limit. Checking it here keeps a larger file from being loaded and sent.
	maxFileBytes = 64 << 20
	// The largest file in an update, which is one message. A retry by any SDK must decide alike.
	maxUpdateFileBytes = 3 << 20
	fileChunkBytes     = 1 << 20
)

// ReadLayout loads Seatgrid JSON, a drawing, a pretix seating plan or a seat list. The result has
// only its File, which a node reads in OpenTrip, PreviewUpdate, UpdateTrip or [Client.InspectLayout].
// For an invalid file, that call fails with an [InvalidError] whose LayoutFile has the location.
func ReadLayout(path string) (*pb.Layout, error) {
	source, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	content, err := io.ReadAll(io.LimitReader(source, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	file := &pb.LayoutFile{Name: path, Content: content}
	if f := checkFileSize(file); f != nil {
		return nil, f.toError(false)
	}
	return &pb.Layout{File: file}, nil
}

// ReadSeatList is [ReadLayout] with a mapping that says what the columns of a seat list mean, such
// as "Wagon=coach, Note=ignore". The error for an unknown column has the mapping to complete.
func ReadSeatList(path, columns string) (*pb.Layout, error) {
	layout, err := ReadLayout(path)
	if err != nil {
		return nil, err
	}
	layout.File.Columns = columns
	return layout, nil
}

// InspectLayout has a node read the File of a layout, and changes nothing. Only this call returns
// the warnings about the parts of a seat list that are not used.
func (c *Client) InspectLayout(
	ctx context.Context, layout *pb.Layout, options ...grpc.CallOption,
) (*pb.ReadLayoutResponse, error) {
	return inspectLayout(ctx, c.handle, layout, options)
}

func inspectLayout(
	ctx context.Context, conn grpc.ClientConnInterface, layout *pb.Layout, options []grpc.CallOption,
) (*pb.ReadLayoutResponse, error) {
	file := layout.GetFile()
	if file == nil || !proto.Equal(layout, &pb.Layout{File: file}) {
		return nil, invalid("layout.file", "must be the layout's only field").toError(false)
	}
	request, response := &pb.ReadLayoutRequest{File: file}, &pb.ReadLayoutResponse{}
	if err := conn.Invoke(ctx, pb.Management_ReadLayout_FullMethodName, request, response, options...); err != nil {
		return nil, err
	}
	return response, nil
}

func checkFileSize(file *pb.LayoutFile) *failure {
	if len(file.Content) <= maxFileBytes {
		return nil
	}
	f := failed(pb.Code_CODE_INVALID_LAYOUT, "%s: the file exceeds the limit of %d bytes", file.Name, maxFileBytes)
	f.Field, f.LayoutFile = "layout", &pb.LayoutFileError{File: file.Name}
	return f
}

// fileOf returns the layout file that a request carries, or nil.
func fileOf(request proto.Message) *pb.LayoutFile {
	switch r := request.(type) {
	case *pb.OpenTripRequest:
		return r.GetLayout().GetFile()
	case *pb.ReadLayoutRequest:
		return r.GetFile()
	case withUpdate:
		return r.GetUpdate().GetLayout().GetFile()
	}
	return nil
}

func hasLargeUpdateFile(request proto.Message) bool {
	_, isUpdate := request.(withUpdate)
	return isUpdate && len(fileOf(request).GetContent()) > maxUpdateFileBytes
}

// invokeWithParsedLayout makes an update or preview whose file does not fit the request. It sends
// the layout that a node reads from the file instead.
func (s *session) invokeWithParsedLayout(
	ctx context.Context, method string, request, response proto.Message, options []grpc.CallOption, interruption error,
) error {
	// The caller's request gets the id and keeps its file, so that sending it again is a retry.
	complete(request, NewID)
	fitting := proto.Clone(request)
	update := fitting.(withUpdate).GetUpdate()
	layout := update.Layout
	update.Layout = nil
	if interruption == nil {
		parsed, err := inspectLayout(ctx, s, layout, options)
		if err != nil && !Retryable(err) {
			return err
		}
		// An interrupted call sends nothing, and reports whether an earlier one is still in doubt.
		update.Layout, interruption = parsed.GetLayout(), err
	}
	return s.invoke(ctx, method, fitting, response, options, interruption)
}

// encodeOpenWithFile uses a stream for any size, because a pipeline takes no file: reading it would
// delay the other commands.
func encodeOpenWithFile(request *pb.OpenTripRequest) (*encoded, *failure) {
	if f := checkFileSize(request.Layout.File); f != nil {
		return nil, f
	}
	header := proto.Clone(request).(*pb.OpenTripRequest)
	chunks := fileChunks(header.Layout.File)
	header.Layout.File.Content = chunks[0]
	parts := []proto.Message{&pb.OpenTripStreamRequest{Part: &pb.OpenTripStreamRequest_Header{Header: header}}}
	for _, chunk := range chunks[1:] {
		parts = append(parts, &pb.OpenTripStreamRequest{Part: &pb.OpenTripStreamRequest_FileContent{FileContent: chunk}})
	}
	return encodeStream(pb.Inventory_OpenTripStream_FullMethodName, parts)
}

func encodeReadLayout(file *pb.LayoutFile) (*encoded, *failure) {
	if f := checkFileSize(file); f != nil {
		return nil, f
	}
	chunks := fileChunks(file)
	first := &pb.LayoutFile{Name: file.Name, Columns: file.Columns, Content: chunks[0]}
	parts := []proto.Message{&pb.ReadLayoutRequest{File: first}}
	for _, chunk := range chunks[1:] {
		parts = append(parts, &pb.ReadLayoutRequest{File: &pb.LayoutFile{Content: chunk}})
	}
	return encodeStream(pb.Management_ReadLayout_FullMethodName, parts)
}

// fileChunks returns one chunk for an empty file too.
func fileChunks(file *pb.LayoutFile) [][]byte {
	if len(file.Content) == 0 {
		return [][]byte{nil}
	}
	return slices.Collect(slices.Chunk(file.Content, fileChunkBytes))
}

// explainFileRefusal names the cause if the node's release does not read files, which its own reply
// cannot.
func explainFileRefusal(f *failure) *failure {
	// A node that reads files locates every error in them.
	sawEmptyLayout := f.Code == pb.Code_CODE_INVALID_LAYOUT && f.LayoutFile == nil
	sawEmptyChunk := f.Code == pb.Code_CODE_INVALID_ARGUMENT && f.Field == "part"
	if !f.unimplemented && !sawEmptyLayout && !sawEmptyChunk {
		return f
	}
	tooOld := invalid("layout.file", "the node is too old to read layout files; upgrade the cluster to 0.6.0 or later")
	tooOld.IsFinal = f.isFinal()
	return tooOld
}
