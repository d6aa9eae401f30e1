// The settings that determine how events become visits, pages and properties.

import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Card } from "../../kit/layout";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { createDraft, ListSetting, type SectionProps, SwitchSetting } from "./section";
import { trackingText as text } from "./text/tracking";

export function Tracking(props: SectionProps) {
  const [minutes, setMinutes] = createDraft(() => String(props.site.visit_timeout_minutes));
  return (
    <>
      <Card title={text.visits}>
        <SwitchSetting {...props} name="client_ids" text={text.clientIds} />
        <SwitchSetting {...props} name="keep_source" text={text.keepSource} />
        <Form submit={appText.save} done={appText.saved} onSubmit={() => props.save({ visit_timeout_minutes: Number(minutes()) })}>
          <Field
            label={text.timeout.label}
            hint={text.timeout.hint}
            type="number"
            min={1}
            max={240}
            data-unchanged={Number(minutes()) === props.site.visit_timeout_minutes}
            value={minutes()}
            onInput={setMinutes}
            required
          />
        </Form>
      </Card>
      <Card title={text.hosts}>
        <SwitchSetting {...props} name="check_origin" text={text.checkOrigin} />
        <Show when={props.site.check_origin}>
          <ListSetting {...props} name="allowed_origins" text={text.allowedHosts} example="checkout.example.com" />
        </Show>
      </Card>
      <Card title={text.sales}>
        <SwitchSetting {...props} name="sales_need_key" text={text.salesNeedKey} />
      </Card>
      <Card title={text.addresses}>
        <ListSetting {...props} name="allowed_query_parameters" text={text.parameters} example="page" />
      </Card>
      <Card title={text.properties}>
        <ListSetting {...props} name="property_keys" text={text.propertyKeys} example="product" />
      </Card>
    </>
  );
}
