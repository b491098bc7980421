// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// Schematic is the content of a Talos image. Its ID equals that of the same schematic, in the same order, in the Image Factory.
// +kubebuilder:validation:MinProperties=1
type Schematic struct {
	// extensions are the names of official system extensions, for example "siderolabs/iscsi-tools".
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9._-]+(/[a-z0-9._-]+)+$`
	// +kubebuilder:validation:items:MinLength=3
	// +kubebuilder:validation:items:MaxLength=128
	Extensions []string `json:"extensions,omitempty"`

	// extraKernelArgs are appended to the kernel command line.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=256
	ExtraKernelArgs []string `json:"extraKernelArgs,omitempty"`

	// overlay adds the firmware and boot loader of a single-board computer.
	// +optional
	Overlay SchematicOverlay `json:"overlay,omitempty,omitzero"`
}

// IsZero reports whether the schematic is unset.
func (s *Schematic) IsZero() bool {
	return len(s.Extensions) == 0 && len(s.ExtraKernelArgs) == 0 && s.Overlay.Name == ""
}

// SchematicOverlay is an official overlay of the Image Factory.
type SchematicOverlay struct {
	// image holds the overlay, for example "siderolabs/sbc-raspberrypi".
	// +required
	// +kubebuilder:validation:Pattern=`^[a-z0-9._-]+(/[a-z0-9._-]+)+$`
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=128
	Image string `json:"image,omitempty"`

	// name of the overlay, for example "rpi_generic".
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Name string `json:"name,omitempty"`

	// options are passed to the overlay, for example configTxtAppend.
	// +optional
	// +kubebuilder:validation:MinProperties=1
	// +kubebuilder:validation:MaxProperties=16
	Options map[string]string `json:"options,omitempty"`
}

// ImageFactorySpec specifies an Image Factory.
// +kubebuilder:validation:MinProperties=1
type ImageFactorySpec struct {
	// url of the factory. Defaults to https://factory.talos.dev.
	// +optional
	// +kubebuilder:validation:Pattern=`^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?$`
	// +kubebuilder:validation:MinLength=8
	// +kubebuilder:validation:MaxLength=253
	URL string `json:"url,omitempty"`

	// registration specifies whether the bootstrap manager sends each schematic to the factory, which serves no images for
	// an unknown one. Disable it if the installer images are already in a mirror. Defaults to Enabled.
	// +optional
	Registration EnabledState `json:"registration,omitempty"`
}
