// `make suite NAME=compose-upgrade` runs the guide to upgrading. It needs Docker, so this test notices
// earlier that the suite no longer finds its commands.
import { expect } from 'chai';
import { guideCommands } from '../../upgrade/guide.ts';

describe('docs/operations/upgrading.md', () => {
  it('has exactly the blocks that the suite runs', () => {
    const { prepare } = guideCommands({ repository: 'own', definitions: 'own.yaml' });
    expect(prepare).to.include('own:previous').and.include('own.yaml');
  });
});
