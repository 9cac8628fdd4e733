package etcd

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"slices"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/resource/meta"
	"github.com/cosi-project/runtime/pkg/resource/protobuf"
	"github.com/cosi-project/runtime/pkg/resource/typed"
)

const StartedType = resource.Type("EtcdServiceSpecs.etcd.talos.dev")

// Started names the CAs with which the etcd service was last started.
type Started = typed.Resource[StartedSpec, StartedExtension]

type StartedSpec struct {
	CAs string `yaml:"caFingerprint" protobuf:"4"`
}

func (spec StartedSpec) DeepCopy() StartedSpec { return spec }

type StartedExtension struct{}

func (StartedExtension) ResourceDefinition() meta.ResourceDefinitionSpec {
	return meta.ResourceDefinitionSpec{Type: StartedType, DefaultNamespace: NamespaceName}
}

func NewStarted() *Started {
	id := resource.NewMetadata(NamespaceName, StartedType, "etcd", resource.VersionUndefined)

	return typed.NewResource[StartedSpec, StartedExtension](id, StartedSpec{})
}

// NameOfCAs hashes the sorted digests of the certificates in a PEM bundle, so that their order does not matter.
func NameOfCAs(bundle []byte) string {
	var digests [][]byte

	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		digest := sha256.Sum256(block.Bytes)
		digests = append(digests, digest[:])
	}

	slices.SortFunc(digests, bytes.Compare)
	name := sha256.Sum256(bytes.Join(slices.CompactFunc(digests, bytes.Equal), nil))

	return hex.EncodeToString(name[:])
}

func init() {
	if err := protobuf.RegisterDynamic[StartedSpec](StartedType, &Started{}); err != nil {
		panic(err)
	}
}
