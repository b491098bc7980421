// SPDX-License-Identifier: Apache-2.0

package nodeops

import "encoding/json"

// workFields is Work without its methods.
type workFields Work

// storedWork is the JSON form of Work. All releases read and write it, so it keeps one flag for each property.
type storedWork struct {
	workFields

	Reboot bool `json:"reboot,omitempty"`
	Try    bool `json:"try,omitempty"`
	Light  bool `json:"light,omitempty"`
	Legacy bool `json:"legacy,omitempty"`

	Returns       bool `json:"returns,omitempty"`
	TakesBack     bool `json:"takesBack,omitempty"`
	Urgent        bool `json:"urgent,omitempty"`
	RotatesCA     bool `json:"rotatesCA,omitempty"`
	Rotation      bool `json:"rotation,omitempty"`
	InstallerOnly bool `json:"installerOnly,omitempty"`
}

// MarshalJSON writes Impact and Purpose as flags.
func (w Work) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedWork{
		workFields: workFields(w),
		Reboot:     w.Reboots(), Try: w.Impact == ImpactNetwork, Light: w.Light(), Legacy: w.Impact == ImpactLegacyUpgrade,
		Returns: w.Reverts(), TakesBack: w.TakesBack(), Urgent: w.Urgent(),
		RotatesCA: w.Purpose == PurposeRotateCA, Rotation: w.Purpose == PurposeRotate, InstallerOnly: w.Purpose == PurposeInstallerImage,
	})
}

// UnmarshalJSON reads Impact and Purpose from flags. If those contradict each other, the stronger impact wins.
func (w *Work) UnmarshalJSON(data []byte) error {
	var stored storedWork
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}

	*w = Work(stored.workFields)

	switch {
	case stored.Legacy:
		w.Impact = ImpactLegacyUpgrade
	case stored.Reboot:
		w.Impact = ImpactReboot
	case stored.Try:
		w.Impact = ImpactNetwork
	case stored.Light:
		w.Impact = ImpactLight
	}

	switch {
	case stored.TakesBack:
		w.Purpose = PurposeTakeBack
	case stored.Returns:
		w.Purpose = PurposeRevert
	case stored.RotatesCA:
		w.Purpose = PurposeRotateCA
	case stored.Rotation:
		w.Purpose = PurposeRotate
	case stored.InstallerOnly:
		w.Purpose = PurposeInstallerImage
	}

	w.SetUrgent(stored.Urgent)

	return nil
}
